/* What rnnoise.rs needs beyond RNNoise's public functions. */

/* This file has the definition of DenoiseState. */
#include "denoise.c"

#define DENSE(layer, inputs, outputs)                                                              \
  linear_init(&model->layer, arrays, #layer "_bias", NULL, NULL, #layer "_weights_float", NULL,    \
              NULL, NULL, inputs, outputs)
#define QUANTIZED(layer, indices, diagonal, inputs, outputs)                                       \
  linear_init(&model->layer, arrays, #layer "_bias", #layer "_subias", #layer "_weights_int8",     \
              NULL, indices, diagonal, #layer "_scale", inputs, outputs)
#define SPARSE(layer, diagonal)                                                                    \
  QUANTIZED(layer, #layer "_weights_idx", diagonal, GRU1_OUT_SIZE, 3 * GRU1_OUT_SIZE)
#define GRU(layer)                                                                                 \
  (SPARSE(layer##_input, NULL) || SPARSE(layer##_recurrent, #layer "_recurrent_weights_diag"))

/* Assigns a model's arrays to the layers. RNNoise expects this function beside its weights. */
int init_rnnoise(RNNoise *model, const WeightArray *arrays) {
  const int features = CONV2_OUT_SIZE + GRU1_OUT_SIZE + GRU2_OUT_SIZE + GRU3_OUT_SIZE;
  return DENSE(conv1, 3 * CONV1_IN_SIZE, CONV1_OUT_SIZE) ||
         QUANTIZED(conv2, NULL, NULL, 3 * CONV2_IN_SIZE, CONV2_OUT_SIZE) || GRU(gru1) ||
         GRU(gru2) || GRU(gru3) || DENSE(dense_out, features, DENSE_OUT_OUT_SIZE) ||
         DENSE(vad_dense, features, VAD_DENSE_OUT_SIZE);
}

/* rnnoise_model_from_buffer() leaves a pointer uninitialized, which rnnoise_model_free() uses. */
DenoiseState *synced_rnnoise_create(const void *weights, int bytes) {
  RNNModel model = {.const_blob = weights, .blob_len = bytes};
  return rnnoise_create(&model);
}

/* Estimates the start of the next output from the one window of two that has been filtered. */
void synced_rnnoise_preview(const DenoiseState *state, float *output, int samples) {
  for (int i = 0; i < samples; i++) {
    output[i] = state->synthesis_mem[i] / SQUARE(rnn_half_window[FRAME_SIZE - 1 - i]);
  }
}
